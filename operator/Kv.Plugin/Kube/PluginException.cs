namespace Kv.Plugin.Kube;

/// <summary>Ends a command with an error. The exception's message is printed for the user.</summary>
internal sealed class PluginException(string message) : Exception(message);
