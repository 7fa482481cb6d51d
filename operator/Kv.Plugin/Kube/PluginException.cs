namespace Kv.Plugin.Kube;

/// <summary>Ends a command with a message for the user.</summary>
internal sealed class PluginException(string message) : Exception(message);
