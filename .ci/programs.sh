# shellcheck shell=bash
# Installs the programs that each tier of .ci/run needs, unless they are there, and puts them on the PATH. If one can't be installed,
# the run fails, because its tests would only be skipped.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/timbala-ci
export KERNEL_CACHE=$cache/kernels
prometheus_version=$(cat .ci/prometheus-version)

# Takes a program, and its packages in Debian.
install_from_debian() {
  command -v "$1" >/dev/null 2>&1 && return
  apt-get update -qq
  # A package would start a service of its own; only the binary is wanted.
  printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${@:2}"
}

# Takes a program, and its package in conda-forge.
install_from_conda() {
  local directory=$cache/$2
  export PATH=$PATH:$directory/bin
  command -v "$1" >/dev/null 2>&1 && return
  if ! command -v micromamba >/dev/null 2>&1; then
    echo "PROGRAM_NOT_INSTALLED: the tests need $1; put it on the PATH, or micromamba, which installs it" >&2
    exit 1
  fi
  # An interrupted installation may have left a part.
  rm -rf "$directory"
  micromamba create -y -q -p "$directory" -c conda-forge "$2"
  command -v "$1" >/dev/null
}

# Takes a program, and its packages in PyPI.
install_from_pypi() {
  local directory=$cache/$1
  export PATH=$PATH:$directory/bin
  command -v "$1" >/dev/null 2>&1 && return
  python3 -c 'import ensurepip' 2>/dev/null || install_from_debian python3-venv python3-venv
  python3 -m venv --clear "$directory"
  "$directory/bin/pip" install --quiet "${@:2}"
}

# Takes a name for the cache, a version, a Go module, the folder of its programs, and the programs. They are built in a module of our own,
# because `go install` refuses one that replaces a dependency, as that of VictoriaMetrics does. Ours is a copy of theirs that requires it.
compile_peer() {
  local directory=$cache/$1-$2 program
  export PATH=$directory:$PATH
  mkdir -p "$directory/module"
  for program in "${@:5}"; do
    [ -x "$directory/$program" ] && continue
    cat "$(go list -m -f '{{.GoMod}}' "$3@$2")" > "$directory/module/go.mod"
    go -C "$directory/module" mod edit -module peer -require "$3@$2"
    go -C "$directory/module" build -mod=mod -o "$directory/$program" "$3/$4/$program"
  done
}

# Takes the versions of the collector of OpenTelemetry and of its stable modules, and builds it with the components of test/otlp/collector/main.go.
compile_collector() {
  local directory=$cache/collector-$1 component
  export PATH=$directory:$PATH
  [ -x "$directory/otelcol" ] && return
  mkdir -p "$directory/module"
  cp test/otlp/collector/main.go "$directory/module"
  echo 'module otelcol' > "$directory/module/go.mod"
  for component in otelcol receiver/otlpreceiver processor/batchprocessor exporter/otlpexporter exporter/otlphttpexporter; do
    go -C "$directory/module" get "go.opentelemetry.io/collector/$component@$1"
  done
  go -C "$directory/module" get "go.opentelemetry.io/collector/confmap/provider/envprovider@$2"
  go -C "$directory/module" build -mod=mod -o "$directory/otelcol"
}

# The gate compiles no peer, so its Prometheus is the distribution's.
install_for_gate() {
  # Prometheus's test scripts for PromQL are in its Go module.
  install_from_debian go golang-go ca-certificates
  # A Go that is too old to compile the module unpacks it all the same, and then fails.
  local module=github.com/prometheus/prometheus@$prometheus_version
  go mod download "$module" || [ -d "$(go env GOMODCACHE)/$module/promql" ]
  install_from_debian prometheus prometheus
  install_from_debian chromium chromium
  export TIMBALA_TEST_REQUIRE_PROMQL_SCRIPTS=1 TIMBALA_TEST_REQUIRE_PROMETHEUS=1 TIMBALA_TEST_REQUIRE_CHROMIUM=1

  # Real nodes are cut off from each other in network namespaces.
  install_from_debian ip iproute2
  install_from_debian nft nftables

  # The commands of the manual must run.
  install_from_debian curl curl
  install_from_debian htpasswd apache2-utils
  install_from_debian openssl openssl
  install_from_debian /usr/sbin/nginx nginx-light
  export TIMBALA_TEST_REQUIRE_NGINX=1

  # A real systemd checks the unit. In `full`, the package is also installed and upgraded under it.
  install_from_debian /lib/systemd/systemd systemd libnss-systemd
}

install_for_full() {
  install_from_debian prometheus-alertmanager prometheus-alertmanager
  install_from_debian prometheus-node-exporter prometheus-node-exporter

  # Buckets are tested with a real S3 server, and the chart with Helm and the API server of Kubernetes, which needs etcd.
  # Discovery is tested with that server too, with Consul, and with moto in the place of EC2.
  install_from_conda weed seaweedfs
  install_from_conda helm kubernetes-helm
  install_from_conda kube-apiserver kubernetes-server
  install_from_conda etcd etcd
  install_from_conda consul consul
  install_from_pypi moto_server 'moto[server]==5.2.1'

  # The comparisons want a Prometheus of today, which the distribution does not have.
  # The latest is built without most discoveries, whose libraries are many, so the tests of those take the one before.
  compile_peer prometheus v0.316.0 github.com/prometheus/prometheus cmd prometheus
  TIMBALA_TEST_DISCOVERING_PROMETHEUS=$(command -v prometheus)
  export TIMBALA_TEST_DISCOVERING_PROMETHEUS
  GOFLAGS=-tags=remove_all_sd,enable_dns_sd \
    compile_peer prometheus "$prometheus_version" github.com/prometheus/prometheus cmd prometheus promtool
  compile_peer victoriametrics v1.159.0 github.com/VictoriaMetrics/VictoriaMetrics app vmagent victoria-metrics

  # OTLP comes from the real collector and from Python's SDK. The program of this package shows that the SDK is installed.
  compile_collector v0.165.0 v1.74.0
  install_from_pypi opentelemetry-instrument opentelemetry-instrumentation==0.67b2 opentelemetry-exporter-otlp==1.46.2
  TIMBALA_TEST_OTEL_PYTHON=$(dirname "$(command -v opentelemetry-instrument)")/python
  export TIMBALA_TEST_OTEL_PYTHON
}

# It takes minutes to build, so only `all` tries its page of the manual.
install_telegraf() {
  local version=v1.37.2
  local directory=$cache/senders-$version
  export PATH=$directory:$PATH
  [ -x "$directory/telegraf" ] ||
    GOBIN=$directory go install -tags custom,inputs.mem,outputs.http,serializers.prometheusremotewrite \
      "github.com/influxdata/telegraf/cmd/telegraf@$version"
}

# The trial of distance delays packets with these.
install_slow_links() {
  install_from_debian vde_switch vde-switch
  install_from_debian wirefilter vde-wirefilter
}

# The executable for ARM64 needs that processor's C and C++ libraries, too.
install_emulator() {
  install_from_debian qemu-aarch64 qemu-user
  install_from_debian /usr/aarch64-linux-gnu/lib/libatomic.so.1 libc6-arm64-cross libstdc++6-arm64-cross libatomic1-arm64-cross
}
