apiVersion: v2
name: timbala
description: A distributed, durable, long-term store for Prometheus metrics
type: application
version: 0.3.0
appVersion: 0.3.0
keywords: [prometheus, metrics, promql]
