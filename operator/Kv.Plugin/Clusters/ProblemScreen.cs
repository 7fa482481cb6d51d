using Kv.Operator.Api;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Shows one problem: what is wrong, what to do and how soon, and the command to begin with.</summary>
internal sealed class ProblemScreen(Screen screen, ClusterView cluster)
{
    public static Tone ToneOf(string attention) =>
        attention is Urgencies.Soon or Urgencies.None ? Tone.Warning : Tone.Bad;

    public void Write(Problem problem)
    {
        string label = problem.Urgency switch
        {
            Urgencies.Now or Urgencies.Today => "Fault",
            Urgencies.None => "Note",
            _ => "Warning",
        };
        Write($"{label}: {problem.Reason}", problem);
    }

    public void Write(string title, Problem problem)
    {
        string urgency = problem.Urgency;
        screen.Line();
        screen.Line(title, ToneOf(urgency));
        if (problem.Message.Length > 0)
            WriteMessage(problem);
        if (problem.Advice.Length > 0)
        {
            string advice = cluster.WithScope(problem.Advice);
            string when = urgency == Urgencies.None ? "" : $" {urgency.ToLowerInvariant()}";
            screen.Line($"What to do{when}: {advice}", Tone.Strong, indent: 2);
        }

        if (problem.Command is { } command)
            screen.Command(command);
    }

    /// <summary>The messages of a new cluster that waits have commands on lines of their own.</summary>
    private void WriteMessage(Problem problem)
    {
        bool hasCommands = problem.Reason is Reasons.EarlierLife or Reasons.BackupsUnreadable;
        string message = cluster.WithScope(problem.Message);
        foreach (string line in hasCommands ? message.Split('\n') : [message])
        {
            if (hasCommands && line.StartsWith("kubectl ", StringComparison.Ordinal))
                screen.Command(line);
            else
                screen.Line(line, indent: 2);
        }
    }
}
