using System.Text.Json.Serialization;

namespace Kv.Backup;

/// <summary>Source-generated JSON serialization for label files. The native AOT build cannot use reflection.</summary>
[JsonSerializable(typeof(SnapshotLabel))]
internal sealed partial class LabelJson : JsonSerializerContext;
