namespace Kv.Operator.Clusters.Model;

/// <summary>The answer to one question about an object, with a reason and a message. An assessment holds what a
/// condition says, apart from the condition's type and time. A problem is an assessment whose status is False.
/// </summary>
/// <param name="Status">True, False or Unknown.</param>
/// <param name="Reason">One word, on which users alert. docs/troubleshooting.md lists these words.</param>
/// <param name="Message">The explanation for a person. For a problem, it gives the cause and any known cure.</param>
public sealed record Assessment(string Status, string Reason, string Message)
{
    public bool IsTrue => Status == "True";

    public static Assessment True(string reason, string message) => new("True", reason, message);

    public static Assessment False(string reason, string message) => new("False", reason, message);

    public static Assessment Unknown(string reason, string message) => new("Unknown", reason, message);

    public static Assessment Of(bool isTrue, string reason, string message) =>
        isTrue ? True(reason, message) : False(reason, message);

    /// <summary>Describes something that is wrong.</summary>
    public static Assessment Problem(string reason, string message) => False(reason, message);

    /// <summary>Limits the length of a message that quotes another program.</summary>
    public Assessment Shorten() => this with { Message = Message[..Math.Min(Message.Length, 1500)] };
}
