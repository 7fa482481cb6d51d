namespace Kv.Operator.Tests.Planning;

/// <summary>The plan requested an action that violates a safety rule.</summary>
public sealed class UnsafeActionException(string what) : Exception($"The plan asked for {what}.");
