using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Builds and reads the names of a schedule's snapshots, such as demo-20260131-0330-c118-r2-copy. Such a name
/// has the cluster's name, the time of the run, a hash of the cluster's UID, an ending for any run that is not regular,
/// and an ending for a copy.
/// <para>The name is the only place that stores the kind of a run, and it is also the name of the file, from which an
/// import rebuilds the KvSnapshot. This class translates names into typed values, so that no other code depends on
/// their form.</para></summary>
internal static partial class RunNames
{
    private const string RunPattern = "[0-9]{8}-[0-9]{4}-[0-9a-f]{4}(-(?<kind>[acr])[0-9]+)?";
    private const string HibernationPattern = "asleep-[0-9]{8}-[0-9]{6}";
    private const string UpgradePattern = "before-[0-9.]+(-[0-9]+)?";
    private const string CopyPattern = "(-copy[0-9]*)?";

    public static string OfRegularRun(V1KvCluster cluster, DateTimeOffset due)
    {
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(cluster.Uid()));
        return $"{cluster.Name()}-{due.UtcDateTime:yyyyMMdd-HHmm}-{Convert.ToHexStringLower(hash.AsSpan(0, 2))}";
    }

    /// <summary>Returns the name of a snapshot that the schedule takes outside its cron expression: as a retry, after a
    /// change of the settings, or after a restore.</summary>
    /// <param name="number">Tells apart the runs that start in the same minute.</param>
    public static string OfIrregularRun(V1KvCluster cluster, DateTimeOffset time, RunKind kind, int number)
    {
        char letter = kind switch
        {
            RunKind.Retry => 'a',
            RunKind.AfterChange => 'c',
            RunKind.AfterRestore => 'r',
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "A regular run has no ending."),
        };
        return $"{OfRegularRun(cluster, time)}-{letter}{number}";
    }

    /// <summary>Returns the name of the KvSnapshot that copies a scheduled snapshot to the second
    /// destination.</summary>
    /// <param name="number">1 for the first copy of a snapshot, and a higher number for each repetition of that
    /// copy.</param>
    public static string OfCopy(V1KvSnapshot original, int number) =>
        number == 1 ? $"{original.Name()}-copy" : $"{original.Name()}-copy{number}";

    /// <summary>Returns the number with which <see cref="OfCopy"/> has named a copy.</summary>
    public static int CopyNumberOf(V1KvSnapshot copy) =>
        ushort.TryParse(copy.Name().Split("-copy")[^1], out ushort number) ? number : 1;

    /// <summary>Returns why the schedule has taken a snapshot, such as for a retry or after a restore. That reason is
    /// stored only as a letter in the ending of the snapshot's name.</summary>
    public static RunKind KindOf(V1KvSnapshot snapshot)
    {
        string letter = RunEnding().Match(snapshot.Name()).Groups["kind"].Value;
        return letter switch
        {
            "a" => RunKind.Retry,
            "c" => RunKind.AfterChange,
            "r" => RunKind.AfterRestore,
            _ => RunKind.Regular,
        };
    }

    /// <summary>Whether the schedule of a cluster could have given this name to a snapshot or to a copy.</summary>
    public static bool IsOfSchedule(string name, string cluster) => Matches(name, cluster, RunPattern);

    /// <summary>Whether the operator could have given this name to a snapshot of a cluster's schedule, hibernation or
    /// upgrade, or to a copy of such a snapshot.</summary>
    public static bool IsAutomatic(string name, string cluster) =>
        Matches(name, cluster, $"({RunPattern}|{HibernationPattern}|{UpgradePattern})");

    private static bool Matches(string name, string cluster, string pattern) =>
        Regex.IsMatch(name, $@"\A{Regex.Escape(cluster)}-{pattern}{CopyPattern}\z");

    [GeneratedRegex($@"-{RunPattern}{CopyPattern}\z")]
    private static partial Regex RunEnding();
}
