#!/usr/bin/env bash
# Converts the output of the failover scenarios to a Markdown page: report.sh KIND LOG [KIND LOG ...]
set -euo pipefail

# The version that was tested.
tree=$(git rev-parse --short HEAD)
git diff --quiet HEAD || tree+=-dirty

echo '# Output of the failover scenarios'
echo
echo "The last run of \`make e2e-failover-full\`, of $(date -u +%Y-%m-%d), on $(nproc) cores with a load of"
echo "$(cut -d' ' -f1-3 /proc/loadavg) at its end; Mainstay $tree, Kubernetes 1.36.3, two nodes on one machine, one block"
echo 'per 500 ms, a window of 12 heights. After every scenario an oracle checks the logs of both signers (no height, round'
echo 'and type with two blocks, no height in two signing terms), and every write of the signing record is replayed through'
echo 'the function that the model checker has checked. The scenarios of `naive` are control experiments, in which the'
echo 'oracle must detect double signatures. Those of `handovers` have no remote signer: there the oracle checks the logs of'
echo 'the nodes, all blocks, and which processes have the key.'
while (($#)); do
  echo
  echo "## $1"
  awk '
    # Remove local paths.
    { gsub(/KUBECONFIG="[^"]*" "[^"]*\/mainstay"/, "mainstay") }
    /^The picture: / || /^Remove it: / { next }
    /^test result:/ { result = $0; next }
    /^test .* has been running/ { next }
    /^test failover::/ {
      name = $2; sub(/^failover::/, "", name); gsub(/_/, " ", name)
      line = $0; sub(/^test [^ ]+ \.\.\. ?/, "", line)
      printf "\n**%s**\n\n", name
      open = 1
      if (line == "ok" || line == "FAILED") { print "- *" line "*"; open = 0 } else if (line != "") print "- " line
      next
    }
    open && ($0 == "ok" || $0 == "FAILED") { print "- *" $0 "*"; open = 0; next }
    open && /^— / { sub(/^— /, ""); print "- " $0; next }
    open && /^[a-zA-Z ]+: / && !/INFO|WARN|ERROR/ { print "- " $0 }
    END { if (result != "") { sub(/^test result: /, "", result); print "\nIn all: " result } }
  ' "$2"
  shift 2
done
