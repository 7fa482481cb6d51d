using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>The scripts that users run must work with the Bash 3.2 and the BSD tools of macOS. Debian has neither, and
/// BusyBox accepts some of GNU's extensions, so this test reads the scripts for the usual mistakes.</summary>
[Quick(ReadsSource = true)]
public sealed class PortableScriptTests
{
    /// <summary>These scripts of the release folder run only inside an image, or for a maintainer.</summary>
    private static readonly string[] NotForUsers = ["install-linker.sh", "newest-dotnet.sh", "update-dotnet.sh"];

    public static TheoryData<string, string> Mistakes => new()
    {
        { @"\b(mapfile|readarray|coproc)\b", "mapfile -t lines" },
        { @"\b(declare|local) -[a-z]*[Agn]", "declare -A seen" },
        { @"\$\{\w+(,,?|\^\^?|@[A-Za-z])\}", "${name,,}" },
        { @"\[-\d+\]\}", "${list[-1]}" },
        { @";;?&|\|&|&>>", "a) b ;&" },
        { @"\[\[ -v |\bwait -n\b|\bexec \{", "[[ -v name ]]" },
        { @"\b(realpath|tac|timeout|nproc) ", "realpath -m out" },
        { @"\bsed( -[a-zA-Z]+)* -[a-zA-Z]*[iuzr]\b", "sed -i s/a/b/ file" },
        { @"\bsed .*\\[?+|]", @"sed 's/# \?//'" },
        { @"\bsort .*-V|\bxargs -d|\bgrep -[a-zA-Z]*[Pz]|\bstat -c|\bdate -d", "sort -V" },
        { @"\b(ls|cp|mv|ln|rm|mkdir|cut|head|tail) [^|;&]*--[a-z]", "ls --ignore x" },

        // Only the function "pack" of portable.sh leaves out the extended attributes of macOS.
        { @"(?<!COPYFILE_DISABLE=1 )\btar( [^|;&]*)? -[a-z]*c[a-z]*f\b", "tar --owner 0 -czf out.tar.gz files" },
    };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void No_script_for_users_needs_Bash_4_or_GNU(string pattern, string example)
    {
        IEnumerable<string> findings = Scripts().SelectMany(script => File.ReadLines(script)
            .Where(line => !line.TrimStart().StartsWith('#') && IsBasicCommand(line) && Regex.IsMatch(line, pattern))
            .Select(line => $"{script}: {line}"));

        Assert.Matches(pattern, example);
        Assert.Empty(findings);
    }

    /// <summary>Some programs have subcommands with the names of basic tools, such as "docker image rm".</summary>
    private static bool IsBasicCommand(string line) => !Regex.IsMatch(line, @"^\s*(docker|buildah|minikube) ");

    private static IEnumerable<string> Scripts()
    {
        string[] others = ["quick-start.sh", "charts/generate.sh", "docs/examples/use-secret.sh"];
        return Directory.GetFiles(Path.Combine(ChartFiles.Root, "release"), "*.sh", SearchOption.AllDirectories)
            .Where(script => !NotForUsers.Contains(Path.GetFileName(script)))
            .Concat(others.Select(script => Path.Combine(ChartFiles.Root, script)));
    }
}
