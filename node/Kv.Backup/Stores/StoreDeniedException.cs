namespace Kv.Backup;

/// <summary>The store accepted the credentials, but they lack a right.</summary>
/// <param name="right">The right's name in that cloud, such as s3:PutObject.</param>
public sealed class StoreDeniedException(string failure, string right, Exception? cause)
    : IOException($"{failure}: the credentials lack {right}" + (cause is null ? "" : $" ({cause.Message})"), cause)
{
    public string Right => right;
}
