# Health of Mainstay's resources in Argo CD. Merge `data` into the ConfigMap argocd-cm of its namespace.
# An unhealthy node does not degrade the application: the policy is applied as wanted, and Mainstay repairs the node.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  namespace: argocd
  labels: {app.kubernetes.io/part-of: argocd}
data:
  resource.customizations.health.mainstay.dev_NodeHealthPolicy: &ready |
    local health = {status = "Progressing", message = "Mainstay has not seen this version yet"}
    local status = obj.status
    if status == nil or status.observedGeneration ~= obj.metadata.generation then
      return health
    end
    for _, condition in ipairs(status.conditions or {}) do
      if condition.type == "Ready" then
        health.status = condition.status == "True" and "Healthy" or "Degraded"
        health.message = condition.message
      end
    end
    for _, condition in ipairs(status.conditions or {}) do
      if condition.type == "Paused" and condition.status == "True" and health.status == "Healthy" then
        -- Suspended would keep later waves and hooks of a sync waiting.
        health.message = condition.message
      end
    end
    return health
  resource.customizations.health.mainstay.dev_Network: *ready
  resource.customizations.health.mainstay.dev_FailoverGroup: *ready
