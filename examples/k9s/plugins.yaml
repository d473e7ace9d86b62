# k9s does not change the kubeconfig when it switches the context, so each command names it.
# Keys in the lists of Mainstay. Copy to the folder that `k9s info` shows for plugins; `mainstay` must be on the PATH.
plugins:
  mainstay-explain:
    shortCut: Shift-E
    description: Why it acts or not
    scopes: [nodehealthpolicies]
    command: sh
    background: false
    args: [-c, 'mainstay explain "nhp/$1" -n "$2" --context "$3" | less', sh, $NAME, $NAMESPACE, $CONTEXT]
  mainstay-approve:
    shortCut: Shift-Y
    description: Approve the step
    scopes: [noderemediations]
    command: mainstay
    background: false
    confirm: true
    dangerous: true
    args: [approve, $NAME, -n, $NAMESPACE, --context, $CONTEXT]
  mainstay-status:
    shortCut: Shift-M
    description: What needs attention
    scopes: [nodehealthpolicies, networks, noderemediations, failovergroups]
    command: sh
    background: false
    args: [-c, 'mainstay status --context "$1" | less', sh, $CONTEXT]
