using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Kv.Files;
using Kv.Replication;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Takes a member with a damaged database out of service. It refuses calls at once, records the damage, hands
/// over the leadership and starts the process again, which then repairs the file (<see cref="StartupRepair"/>). A new
/// process is the one way that works whichever thread has met the damage, and whatever it left half done.</summary>
/// <param name="restart">Replaces or ends the process.</param>
internal sealed class DamageHandler(IDisk disk, MemberFiles files, Action restart, ILogger log)
{
    public static readonly Status Refusal = new(StatusCode.Unavailable, CorruptDataException.Refusal);

    // A hung disk or peer must not keep the member in the cluster.
    private static readonly TimeSpan StepMax = TimeSpan.FromSeconds(5);

    private int _isFound;
    private volatile bool _isFailing;

    public bool RefusesCalls => IsFound || _isFailing;

    public bool IsFound => Volatile.Read(ref _isFound) != 0;

    /// <summary>Set once it is open.</summary>
    public Backend? Database { get; set; }

    /// <summary>Set once the member runs.</summary>
    public Func<Task> HandOver { get; set; } = () => Task.CompletedTask;

    /// <summary>Completes only if the process could not be replaced.</summary>
    public Task Leaving { get; private set; } = Task.CompletedTask;

    /// <summary>Returns at once. Thread-safe.</summary>
    public void OnFound(DatabaseDamage damage)
    {
        if (Interlocked.Exchange(ref _isFound, 1) != 0)
            return;
        CorruptionLog.DamagedDatabase(log, damage.Finding);
        Leaving = Task.Run(async () =>
        {
            var marks = new MemberMarks(disk, files);
            await TryAsync(Task.WhenAll(Task.Run(() => marks.MarkDamage(damage)), HandOver()));
            restart();
        });
    }

    /// <summary>Returns whether a failure comes from a damaged database, and then begins the repair. Wrong bytes can
    /// also break an invariant, so the rows are checked unless the failure has another cause.</summary>
    public bool Explains(Exception fault)
    {
        try
        {
            if (fault is CorruptDataException damage && files.IsInDatabase(damage))
                OnFound(DatabaseDamage.Of(damage));
            else if (!IsFound && fault is not (CorruptDataException or IOException or OutOfMemoryException))
                CheckOutOfService();
        }
        catch (CorruptDataException damage)
        {
            OnFound(DatabaseDamage.Of(damage));
        }
        catch (ObjectDisposedException)
        {
            // The node is stopping.
        }

        return IsFound;
    }

    // The member restarts or exits after this check, which takes long on a large database.
    private void CheckOutOfService()
    {
        _isFailing = true;
        _ = TryAsync(Task.Run(HandOver));
        Database?.CheckRows();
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
