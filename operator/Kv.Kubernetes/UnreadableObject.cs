namespace Kv.Kubernetes;

/// <summary>An object that could not be deserialized. A CRD's schema may allow values that the C# model does not.
/// </summary>
/// <param name="Type">The watch event type. For a list item it only means that the object exists.</param>
/// <param name="Why">The deserialization error.</param>
public sealed record UnreadableObject(WatchEventType Type, ObjectKey Key, string? ResourceVersion, string Why);
