namespace Kv.Interop.Tests.Sessions;

/// <summary>One step of a session script, including its continuation lines.</summary>
public abstract record SessionStep(int Line)
{
    /// <summary><c>$ put foo bar</c>: runs a command to its end.</summary>
    public sealed record Run(int Line, string Command, string Input, Capture? Capture) : SessionStep(Line)
    {
        /// <summary><c>~ endpoint health</c>: the output may be in any order.</summary>
        public bool IsUnordered { get; init; }
    }

    /// <summary><c>&amp; w watch foo</c>: starts a command and leaves it running under a name.</summary>
    public sealed record Start(int Line, string Name, string Command) : SessionStep(Line);

    /// <summary><c>&gt; w text</c>: types a line into a running command.</summary>
    public sealed record Type(int Line, string Name, string Text) : SessionStep(Line);

    /// <summary><c>? w 3</c>: waits until a running command has printed that many lines in all.</summary>
    public sealed record Await(int Line, string Name, int Lines) : SessionStep(Line);

    /// <summary><c>@ 2</c>: waits until the node has that many watchers, so that none misses later events. <c>@ 2
    /// ${E2}</c> checks the node at that endpoint.</summary>
    public sealed record Watchers(int Line, int Count, string Endpoint) : SessionStep(Line);

    /// <summary><c>! w</c>: stops a running command and adds its output to the transcript.</summary>
    public sealed record End(int Line, string Name) : SessionStep(Line);
}

/// <summary>Saves a regex group from a command's output, such as a lease ID, as a variable for later commands. The
/// transcript shows the variable's name instead of the value.</summary>
public sealed record Capture(string Name, string Pattern);
