namespace Kv.Kubernetes.Reconciliation;

/// <summary>The spec cannot be satisfied, so the reconcile is not retried until the object changes.</summary>
public sealed class TerminalReconcileException(string message, Exception? cause = null) : Exception(message, cause);
