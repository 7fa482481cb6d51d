using System.CommandLine;

namespace Kv.Tools.Commands;

/// <summary>A command that runs until a signal stops it, and then stores what it holds.</summary>
internal sealed class ServiceCommand(string name, string description) : Command(name, description)
{
    /// <summary>The time from the signal to the end of the process. It is long, because these commands have a low
    /// priority, and share their machine and their disk with members.</summary>
    public static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(15);
}
