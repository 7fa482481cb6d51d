# Argo CD's health checks for KvCluster, KvSnapshot, KvRestore and KvUser. Merge them into the ConfigMap argocd-cm; see docs/gitops.md.
data:
  resource.customizations.health.kvoperator.io_KvCluster: |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for the operator to read the spec." }
    end
    local is = {}
    local isNot = {}
    for _, condition in ipairs(status.conditions or {}) do
      if condition.status == "True" then
        is[condition.type] = condition
      elseif condition.status == "False" then
        isNot[condition.type] = condition
      end
    end
    if is.Paused or (is.Hibernated and not is.Stalled and not is.Degraded) then
      return { status = "Suspended", message = status.message }
    end
    if is.Stalled or is.Degraded then
      local cause = is.Stalled or is.Degraded
      -- Members are briefly down while they start, restart or wait for a node, and the operator is working on it.
      local isPassing = cause.reason == "MemberDown" or cause.reason == "PodUnschedulable"
      if not (isPassing and is.Progressing and (is.Available or status.phase == "Forming")) then
        return { status = "Degraded", message = cause.message }
      end
    end
    if status.phase == "Unavailable" then
      return { status = "Degraded", message = status.message }
    end
    if status.phase == "Standby" and is.Following then
      return { status = "Healthy", message = (isNot.Promotable or is.Promotable or status).message }
    end
    if status.phase == "Standby" and isNot.Following then
      local reason = isNot.Following.reason
      local isPassing = reason == "Starting" or reason == "CatchingUp" or reason == "PodNotRunning"
      return { status = isPassing and "Progressing" or "Degraded", message = isNot.Following.message }
    end
    if is.Ready then
      return { status = "Healthy", message = (is.ForeignBackups or status).message }
    end
    return { status = "Progressing", message = status.message }
  resource.customizations.health.kvoperator.io_KvSnapshot: |
    local status = obj.status or {}
    if status.phase == "Done" then
      return { status = "Healthy", message = status.message }
    end
    if status.phase == "Failed" then
      return { status = "Degraded", message = status.message }
    end
    return { status = "Progressing", message = status.message or "Waiting for the operator to read the spec." }
  resource.customizations.health.kvoperator.io_KvRestore: |
    local status = obj.status or {}
    if status.phase == "Refused" or status.phase == "Failed" or status.phase == "Expired" then
      return { status = "Degraded", message = status.message }
    end
    if status.phase == "Done" or status.phase == "Withdrawn" then
      return { status = "Healthy", message = status.message }
    end
    if status.phase == "AwaitingConfirmation" and obj.spec.confirm == nil then
      return { status = "Suspended", message = status.message }
    end
    return { status = "Progressing", message = status.message or "Waiting for the operator to read the spec." }
  resource.customizations.health.kvoperator.io_KvUser: |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for the operator to read the spec." }
    end
    if status.phase == "Ready" then
      return { status = "Healthy", message = status.message }
    end
    return { status = status.phase == "Pending" and "Progressing" or "Degraded", message = status.message }
