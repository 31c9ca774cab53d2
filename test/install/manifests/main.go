// Reads deployment files as strictly as their programs can: every field must exist, with a value of its type.
// Usage: manifests FILE…, where compose.yaml is for Compose and all others are for Kubernetes.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/compose-spec/compose-go/v2/cli"
	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

func main() {
	for _, file := range os.Args[1:] {
		check := checkKubernetes
		if filepath.Base(file) == "compose.yaml" {
			check = checkCompose
		}
		if err := check(file); err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", file, err)
			os.Exit(1)
		}
	}
}

func checkKubernetes(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for _, document := range bytes.Split(text, []byte("\n---\n")) {
		var header struct{ Kind string }
		if err := yaml.Unmarshal(document, &header); err != nil {
			return err
		}
		objects := map[string]any{
			"ConfigMap":           &core.ConfigMap{},
			"Ingress":             &networking.Ingress{},
			"NetworkPolicy":       &networking.NetworkPolicy{},
			"PodDisruptionBudget": &policy.PodDisruptionBudget{},
			"PrometheusRule":      &monitoring.PrometheusRule{},
			"Service":             &core.Service{},
			"ServiceAccount":      &core.ServiceAccount{},
			"ServiceMonitor":      &monitoring.ServiceMonitor{},
			"StatefulSet":         &apps.StatefulSet{},
		}
		object, isKnown := objects[header.Kind]
		if !isKnown {
			return fmt.Errorf("this test has no type for kind %q", header.Kind)
		}
		inJSON, err := yaml.YAMLToJSONStrict(document)
		if err != nil {
			return fmt.Errorf("%s: %w", header.Kind, err)
		}
		// As the API server does it: names differ by the case of a letter, too.
		unknown, err := json.UnmarshalStrict(inJSON, object)
		if err := errors.Join(append(unknown, err)...); err != nil {
			return fmt.Errorf("%s: %w", header.Kind, err)
		}
		fmt.Println(header.Kind)
	}
	return nil
}

func checkCompose(file string) error {
	options, err := cli.NewProjectOptions([]string{file})
	if err != nil {
		return err
	}
	project, err := options.LoadProject(context.Background())
	if err != nil {
		return err
	}
	fmt.Println("services", project.ServiceNames())
	return nil
}
