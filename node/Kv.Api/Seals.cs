using Etcdserverpb;

namespace Kv;

/// <summary>A seal stops all changes of a cluster for a switchover. In the log it is two CORRUPT alarms, so etcd and
/// earlier releases refuse the same writes, and no member can diverge.
/// <code>
/// member 5ea1ed00xxxxxxxx   the seal with the ID xxxxxxxx; a late request to lift another seal cannot clear it
/// member 0                  its guard, which keeps an operator before 10.4.0 from clearing the first alarm
/// </code></summary>
public static class Seals
{
    /// <summary>With Maintenance.Alarm, this header allows changing a seal. With Status, it asks for the
    /// seal's ID, and an answer shows that the member is not etcd.</summary>
    public const string Header = "kv-seal";

    /// <summary>The answer of a member that can be sealed, but is not.</summary>
    public const string None = "none";

    private const ulong Prefix = 0x5ea1ed00;

    public static bool IsId(string? text) => text is { Length: 8 } && text.All(char.IsAsciiHexDigitLower);

    /// <summary>The seal under which a promoted standby waits for its second member. It follows from the new cluster's
    /// ID, so an operator without any record can tell it from the seal of a source, which only its key lifts.</summary>
    public static string OfPromotion(ulong clusterId) => $"{clusterId & uint.MaxValue:x8}";

    /// <returns>Null if the alarm is not a seal.</returns>
    public static string? IdOf(AlarmMember alarm) =>
        alarm.Alarm == AlarmType.Corrupt && alarm.MemberID >> 32 == Prefix
            ? $"{alarm.MemberID & uint.MaxValue:x8}"
            : null;

    /// <summary>Whether an alarm is a seal, or the guard of one among <paramref name="raised"/>.</summary>
    public static bool IsPart(AlarmMember alarm, IEnumerable<AlarmMember> raised) => IdOf(alarm) is not null
        || (alarm is { Alarm: AlarmType.Corrupt, MemberID: 0 } && raised.Any(each => IdOf(each) is not null));

    public static AlarmRequest Request(string id, bool isSealed) => new()
    {
        Action = isSealed ? AlarmRequest.Types.AlarmAction.Activate : AlarmRequest.Types.AlarmAction.Deactivate,
        Alarm = AlarmType.Corrupt,
        MemberID = (Prefix << 32) | Convert.ToUInt32(id, fromBase: 16),
    };
}
