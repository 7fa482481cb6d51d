using Kv.Operator.Access.Certificates;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

[Quick]
public sealed class RotationScreenTests
{
    private const string Command =
        "kubectl annotate kvcluster demo -n prod --field-manager=kv-admin --overwrite kvoperator.io/refuse-clients=";

    [Fact]
    public void The_last_step_shows_its_clients_and_the_command_that_cuts_them_off()
    {
        var wait = new RotationWait.ForOldCertificates("old-certificates-1A", [], default, TimeSpan.FromMinutes(5));

        string screen = StatusOf(wait.Describe(), wait.Override, """["10.1.2.3 (pod shop/api-0)"]""");

        Assert.Contains("\nCA rotation, step 2 of 2: waiting for 300 seconds", screen, Ordinal);
        Assert.Contains($"{Command}old-certificates-1A\n", screen, Ordinal);
        Assert.Contains("\n  - 10.1.2.3 (pod shop/api-0)\n", screen, Ordinal);
    }

    [Fact]
    public void The_wait_for_restarts_shows_the_command_that_confirms_them() => Assert.Contains(
        $"{Command}old-trust-1A\n",
        StatusOf("Any words.", "old-trust-1A", "[]"),
        Ordinal);

    [Fact]
    public void A_step_that_needs_only_time_offers_no_command()
    {
        string screen = StatusOf("CA rotation, step 1 of 2: waiting.", "", "[]");

        Assert.Contains("\nCA rotation, step 1 of 2: waiting.\n", screen, Ordinal);
        Assert.DoesNotContain("annotate", screen, Ordinal);
    }

    private static string StatusOf(string step, string value, string clients) => EarlierLifeTests.StatusOf(
        $$"""
        "authorityRotation": "{{step}}", "authorityRotationOverride": "{{value}}", "tls": { "clients": {{clients}} }
        """,
        hasForeignBackups: false,
        null);
}
