namespace Kv.Server.Gateway;

/// <summary>A body is not a valid request. The message uses etcd's wording.</summary>
internal sealed class InvalidJsonRequestException(string message) : Exception(message);
