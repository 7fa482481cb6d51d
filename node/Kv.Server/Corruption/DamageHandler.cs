using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Kv.Files;
using Kv.Replication;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Takes a member with a damaged database out of service. It refuses calls at once, records the damage on
/// disk, transfers the leadership and restarts the process, which then repairs the file (<see cref="StartupRepair"/>).
/// Any thread can find the damage and leave its work half done, so only a restart is safe.
/// <see cref="RepairProtocol"/> describes the whole protocol.</summary>
/// <param name="restart">Replaces or ends the process.</param>
internal sealed class DamageHandler(IDisk disk, MemberFiles files, Action restart, ILogger log)
{
    public static readonly Status Refusal = new(StatusCode.Unavailable, CorruptDataException.Refusal);

    // The timeout for recording the damage and transferring the leadership. A hung disk or peer must not block the
    // restart.
    private static readonly TimeSpan StepMax = TimeSpan.FromSeconds(5);

    private int _isFound;
    private volatile bool _isFailing;

    public bool RefusesCalls => IsFound || _isFailing;

    public bool IsFound => Volatile.Read(ref _isFound) != 0;

    /// <summary>Null until the database is open.</summary>
    public Backend? Database { get; set; }

    /// <summary>Transfers the leadership to another member. Does nothing until the member is running.</summary>
    public Func<Task> HandOver { get; set; } = () => Task.CompletedTask;

    /// <summary>Completes only if the process could not be replaced.</summary>
    public Task Leaving { get; private set; } = Task.CompletedTask;

    /// <summary>Starts taking the member out of service, without waiting. Only the first call has an effect.
    /// Thread-safe.</summary>
    public void OnFound(DatabaseDamage damage)
    {
        if (Interlocked.Exchange(ref _isFound, 1) != 0)
            return;
        if (damage.IsAhead)
            CorruptionLog.OtherHistory(log, damage.Finding);
        else if (damage.Kind == DamageKind.Log)
            CorruptionLog.LostEntries(log, damage.Finding);
        else
            CorruptionLog.DamagedDatabase(log, damage.Finding);
        Leaving = Task.Run(async () =>
        {
            var marks = new MemberMarks(disk, files);
            await TryAsync(Task.WhenAll(Task.Run(() => marks.MarkDamage(damage)), HandOver()));
            restart();
        });
    }

    /// <summary>Returns whether a damaged database caused the exception, and if so begins the repair.</summary>
    public bool Explains(Exception fault)
    {
        foreach (CheckStep step in IsFound ? [] : RepairProtocol.OnFault(fault))
        {
            if (step is CheckStep.CheckRows check)
                check.Damage = CheckOutOfService();
            else if (step is CheckStep.Leave leave)
                OnFound(leave.Damage);
        }

        return IsFound;
    }

    // The check takes long on a large database, and the member restarts or exits afterwards in any case. So it stops
    // serving calls and transfers the leadership first.
    private DatabaseDamage? CheckOutOfService()
    {
        _isFailing = true;
        _ = TryAsync(Task.Run(HandOver));
        try
        {
            Database?.CheckRows();
        }
        catch (CorruptDataException damage)
        {
            return DatabaseDamage.Of(damage);
        }
        catch (ObjectDisposedException)
        {
            // The node is stopping.
        }

        return null;
    }

    [SuppressMessage("Design", "CA1031", Justification = "The member must leave, whatever fails on the way.")]
    private async Task TryAsync(Task step)
    {
        try
        {
            await step.WaitAsync(StepMax);
        }
        catch (Exception fault)
        {
            CorruptionLog.FailedToPrepareRepair(log, fault.Message);
        }
    }
}
