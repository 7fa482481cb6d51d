namespace Kv.Operator.Tests.Docs;

/// <summary>The lines of <see cref="CommandTable"/> for the pages whose commands must all run.</summary>
internal static class TaskPageTable
{
    private const string Damage = "docs/operate/damage.md";
    private const string QuorumLoss = "docs/backup/quorum-loss.md";
    private const string Restore = "docs/backup/restore.md";
    private const string Disaster = "docs/backup/disaster.md";
    private const string TwoSites = "docs/backup/two-sites"; // both a page and a folder
    private const string Upgrade = "docs/operate/upgrade.md";

    /// <summary>The pages for emergencies and upgrades. Each of their commands runs against a cluster in the state
    /// that the page describes.</summary>
    public static string[] Pages => [Damage, QuorumLoss, Restore, Disaster, TwoSites, Upgrade];

    /// <summary>A test that uses a <c>PageWalk</c> fails if it leaves out a command or a sample of its lines.</summary>
    public static (string Begins, Verification Verification)[] Lines =>
    [
        .. DamageOnHosts,
        ($"{Damage}#No member has a sound database", DamagedWithBackup),
        ($"{Damage}#With a backup", DamagedWithBackup),
        ($"{Damage}#Without a backup", Walk("DamagePageTests", "A_damaged_sole_member_without_a_backup_is_accepted")),
        ($"{Damage}#No majority", Walk("DamagePageTests", "Without_a_majority_the_wrong_members_are_removed")),
        ($"{Damage}#Read the keys of a copy", Walk(
            "DamagePageTests", "A_snapshot_and_a_copied_volume_show_their_keys")),
        (Damage, Walk("DamagePageTests", "A_member_with_a_damaged_log_is_replaced")),
        (QuorumLoss, Walk("RecoveryPageTests", "A_lost_quorum_is_recovered_with_the_plugin_and_without_it")),
        ($"{Restore}#1. Prepare", RestoreWithoutPlugin),
        ($"{Restore}#2. Confirm", RestoreWithoutPlugin),
        (Restore, Walk("RecoveryPageTests", "A_moment_is_restored_and_the_restore_is_taken_back")),
        ($"{Disaster}#With the production values", ReleaseFolder),
        ($"{Disaster}#If that fails", ReleaseFolder),
        (Disaster, Verification.Test(
            "Kv.Operator.Tests/RealNodes/DisasterTests.cs",
            "The_page_leads_from_nothing_to_every_key_of_the_last_backup")),
        ($"{TwoSites}/git.md", Walk(
            "TwoSitePageTests", "The_printed_manifests_create_a_standby_switch_over_and_lead_back")),
        ($"{TwoSites}.md#Practice a promotion", DrillAndNoMark),
        ($"{TwoSites}.md#If the old source does not become a standby", DrillAndNoMark),
        ($"{TwoSites}.md", ThereAndBack),
        ($"{TwoSites}/source-lost.md#If that fails", DrillAndNoMark),
        ($"{TwoSites}/source-lost.md", ThereAndBack),
        ("./install.sh", ReleaseFolder), // with --insecure, also over an installed operator
        (Upgrade, Verification.Test(
            "Kv.Operator.Tests/EarlierReleases/ProductionUpgradeTests.cs",
            "An_upgrade_and_its_rollback_lose_no_write_and_no_backup")),
    ];

    /// <summary>The sections for hosts without Kubernetes. The node's tests run their commands, but do not compare
    /// their samples.</summary>
    public static (string Begins, Verification Verification)[] DamageOnHosts =>
    [
        ($"{Damage}#Rejoin", LostLog),
        ($"{Damage}#Install a database", Verification.Test(
            "Kv.Interop.Tests/Clusters/StartupRepairTests.cs",
            "A_peers_newer_snapshot_can_be_installed_and_a_restore_keeps_its_checksum")),
        ($"{Damage}#Accept the damage", LostLog),
        ($"{Damage}#Choose a history", LostLog),
        ($"{Damage}#Restore a damaged snapshot", LostLog),
    ];

    private static Verification LostLog => Verification.Test(
        "Kv.Interop.Tests/Clusters/LostLogTests.cs", "Etcd_refuses_a_log_that_was_declared_lost_until_it_is_accepted");

    private static Verification DamagedWithBackup =>
        Walk("DamagePageTests", "A_damaged_sole_member_is_restored_from_its_archive");

    private static Verification DrillAndNoMark =>
        Walk("TwoSitePageTests", "A_drill_leaves_the_source_alone_and_a_source_that_sees_no_mark_is_hibernated");

    private static Verification ThereAndBack =>
        Walk("TwoSitePageTests", "A_standby_takes_over_hands_back_and_replaces_a_lost_source");

    private static Verification RestoreWithoutPlugin => Verification.Test(
        "Kv.Operator.Tests/RealNodes/ArchiveTests.cs",
        "A_cluster_is_restored_in_place_after_a_deletion_and_after_losing_all_volumes");

    private static Verification ReleaseFolder => Verification.Test(
        "Kv.Operator.Tests/Delivery/ReleaseFolderTests.cs", "The_folder_installs_a_production_cluster");

    private static Verification Walk(string type, string method) =>
        Verification.Test($"Kv.Operator.Tests/TaskPages/{type}.cs", method);
}
