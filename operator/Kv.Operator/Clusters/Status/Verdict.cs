using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Status;

/// <summary>What a condition says, without its type and its time.</summary>
/// <param name="Status">True, False or Unknown.</param>
internal sealed record Verdict(string Status, string Reason, string Message)
{
    public bool IsTrue => Status == "True";

    public static Verdict True(string reason, string message) => new("True", reason, message);

    public static Verdict False(string reason, string message) => new("False", reason, message);

    public static Verdict False(Problem problem) => False(problem.Reason, problem.Message);

    public static Verdict Unknown(string reason, string message) => new("Unknown", reason, message);

    public static Verdict Of(bool isTrue, string reason, string message) =>
        isTrue ? True(reason, message) : False(reason, message);

    /// <summary>Limits a message that quotes another program.</summary>
    public Verdict Shorten() => this with { Message = Message[..Math.Min(Message.Length, 1500)] };
}
