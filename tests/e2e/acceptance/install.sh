#!/usr/bin/env bash
# Starts the healthy chain, and installs Mainstay by the commands of README. On a cluster that has it, it rolls out the
# binary and the chart if they have changed.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scripts/common.sh

export KUBECONFIG=$MAINSTAY_CLUSTER_DIR/kubeconfig
ROOT=$PWD WORK=$MAINSTAY_CLUSTER_DIR/installation VERSION=$(version)
FILES=$WORK/dist/mainstay-$VERSION
PATH=$WORK/bin:$PATH

# Three commands of README have stand-ins. A release takes half an hour to build, so its files get the binary of the tests.
make() {
  tar --create --use-compress-program 'gzip -1' --file "$FILES-linux-amd64.tar.gz" --directory "$TARGET/images" mainstay
  "$LAUNCHER" image program --bin "$TARGET/images/mainstay" --name "mainstay:$VERSION" --out "$FILES-linux-amd64.image.tar"
  helm package "$ROOT/charts/mainstay" --destination "$WORK/dist"
}

sudo() {
  "${@/#\/usr\/local/$WORK}"
}

kind() {
  "$LAUNCHER" load-image "$3"
}

# Right after the first apply, `status` may exit with 1.
mainstay() {
  command mainstay "$@" || [[ $1 == status ]]
}

follow_readme() {
  local commands
  commands=$(awk '/^## / { install = $0 == "## Install" } /^```/ { inside = install && !inside; next } inside' README.md)
  # README enforces one policy, and the healthy chain needs that for each.
  local each="kubectl get nhp -A --no-headers | awk '{print \$2, \"-n\", \$1}' | xargs -rL1 kubectl patch nhp"
  commands=${commands//kubectl patch nhp POLICY -n NAMESPACE/"$each"}
  (cd "$WORK" && eval "${commands//https:\/\/pager.example.org\/hook/http://$address:19093}")
}

# The ports are those of scenario.rs.
add_rights_and_sink() {
  kubectl -n mainstay-system create secret generic mainstay-credentials --dry-run=client -o yaml \
    --from-literal "litecoin=Basic $(printf watch:test-only | base64)" | kubectl apply -f - >/dev/null
  helm upgrade mainstay "$FILES.tgz" --reset-then-reuse-values -n mainstay-system -f tests/e2e/acceptance/values.yaml \
    --set-string "podAnnotations.build=$build" --set config.sinks.test.logs=true \
    --set "config.sinks.test.webhook.url=http://$address:19093,config.prometheus.url=http://$address:19090" >/dev/null
  kubectl -n mainstay-system rollout status deployment/mainstay --timeout=300s
}

server=$(kubectl config view -o 'jsonpath={.clusters[0].cluster.server}' | grep -oE '([0-9]+\.){3}[0-9]+')
address=$(ip -oneline route get "$server" | sed 's/.* src \([^ ]*\).*/\1/')
build=$(find "$TARGET/images/mainstay" charts tests/e2e/acceptance/values.yaml -type f -exec cat {} + | cksum)
mkdir -p "$WORK/bin" "$WORK/dist"
if [[ ! -f $WORK/dist/policies.yaml ]]; then
  kubectl taint node node2 mainstay.test/will-be-lost:NoSchedule --overwrite
  "$LAUNCHER" chain up --namespace healthy --validators 1 --full-nodes 2 --block-time 2000
  kubectl -n healthy create service clusterip rpc --tcp 26657
  kubectl -n healthy set selector service rpc set=full
  follow_readme
elif [[ $(cat "$WORK/build" 2>/dev/null) == "$build" ]]; then
  exit
else
  make
  kind load image-archive "$FILES-linux-amd64.image.tar"
fi
add_rights_and_sink
echo "$build" >"$WORK/build"
