namespace Kv.Operator.Tests.Reconciling;

/// <summary>Simulates an operator crash just before or after a call takes effect.</summary>
public sealed class OperatorDiedException(string where) : Exception($"died at {where}");
