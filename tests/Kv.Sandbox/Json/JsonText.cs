using System.Text.Encodings.Web;
using System.Text.Json;

namespace Kv.Sandbox.Json;

/// <summary>JSON options for compact output with minimal escaping.</summary>
internal static class JsonText
{
    public static readonly JsonSerializerOptions Plain = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        MaxDepth = 256,
    };
}
