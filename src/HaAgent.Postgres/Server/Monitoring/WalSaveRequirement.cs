using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Makes a repair wait for WAL that cannot be saved, unless the operator has accepted its loss.</summary>
internal sealed class WalSaveRequirement(ServerClient context)
{
    /// <summary>Long enough for the next attempt of this repair, but too short to apply to a later incident.</summary>
    private static readonly TimeSpan WaiverDuration = TimeSpan.FromMinutes(10);

    private long _waivedUntilTicks;

    /// <summary>The command that ends the wait, for messages.</summary>
    public string Command =>
        new AdviceCommands(context.Options.Scope, new NodeName(context.Options.Name)).AllowWalLoss();

    /// <summary>Lets repairs proceed for ten minutes. Writes no file, because the disk may be full.</summary>
    public void Waive() => Volatile.Write(ref _waivedUntilTicks, (context.Now + WaiverDuration).Ticks);

    /// <summary>Records that a save has failed, and returns whether the repair must wait.</summary>
    /// <param name="obstacle">See <see cref="Model.Server.PostgresReading.WalSaveObstacle"/>.</param>
    public bool TryBeginWait(string obstacle)
    {
        var mustWait = context.Now.Ticks >= Volatile.Read(ref _waivedUntilTicks);
        context.Readings.Update(before => before with { WalSaveObstacle = mustWait ? obstacle : null });
        return mustWait;
    }

    /// <summary>Records that no unsaved WAL delays the repair any longer.</summary>
    public void EndWait() => context.Readings.Update(before => before with { WalSaveObstacle = null });
}
