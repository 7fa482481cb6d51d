namespace Kv.Operator.Backups.Schedules;

/// <summary>The output of kv-node's command <c>snapshot check</c>, which tests a destination. Each field names the
/// permission that the credentials lack for one operation, and is null if that operation is allowed.</summary>
internal sealed record MissingRights(string? List, string? Write, string? Read, string? Delete);
