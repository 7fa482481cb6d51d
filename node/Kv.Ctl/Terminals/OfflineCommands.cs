namespace Kv.Ctl.Terminals;

/// <summary>Runs a command of etcdutl, which is in a higher layer, and returns its exit code.</summary>
public delegate int OfflineCommands(IReadOnlyList<string> arguments, TextWriter output, TextWriter error);
