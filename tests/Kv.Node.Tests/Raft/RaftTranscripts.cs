using Kv.Testing;

namespace Kv.Node.Tests.Raft;

/// <summary>Runs the transcripts in transcripts/, each of which shows one Raft mechanism on a few nodes.</summary>
public sealed class RaftTranscripts
{
    public static TheoryData<string> Files => [.. Transcript.FilesIn("transcripts")];

    [Theory]
    [MemberData(nameof(Files))]
    public void Output_matches_the_transcript(string path)
    {
        var script = new RaftScript();
        Transcript.Check(path, script.Answer);
    }
}
