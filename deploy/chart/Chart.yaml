apiVersion: v2
name: timbala
description: A distributed, durable, long-term store for Prometheus metrics
type: application
version: 0.11.0-dev
appVersion: 0.11.0-dev
keywords: [prometheus, metrics, promql]
