using HaAgent.Core.Cluster;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary>Prints clusters once, or repeatedly until the operator interrupts the command.</summary>
internal static class Watching
{
    private const double RefreshSeconds = 2;
    private const double MaxIntervalSeconds = 24 * 60 * 60;

    /// <summary>Returns the interval given by <c>--watch</c> or <c>-W</c>, or null to print only once.</summary>
    public static TimeSpan? Interval(ParsedArguments args)
    {
        if (args.Number(CommonOptions.Watch) is { } seconds)
        {
            return TimeSpan.FromSeconds(Math.Clamp(seconds, 0, MaxIntervalSeconds));
        }

        return args.Has(CommonOptions.Refresh) ? TimeSpan.FromSeconds(RefreshSeconds) : null;
    }

    /// <summary>Reads and prints the clusters.</summary>
    /// <param name="given">The cluster names. If there are none, the <c>scope</c> setting is used.</param>
    public static async Task RunAsync(
        CtlContext context,
        TimeSpan? interval,
        string[] given,
        bool timestamps,
        Func<ClusterState, string, string> render,
        CancellationToken cancellationToken
    )
    {
        var names = given.Length == 0 && context.Settings.Scope is { } scope ? [scope] : given;
        if (names.Length == 0)
        {
            context.Log.Warning("Listing members: No cluster names were provided");
            return;
        }

        var stores = names.Select(context.Open).ToArray();
        try
        {
            await PrintAsync(
                context,
                names,
                stores,
                timestamps,
                render,
                clear: interval is not null,
                cancellationToken
            );
            while (interval is { } pause)
            {
                await Task.Delay(pause, context.Clock, cancellationToken);
                await PrintAsync(context, names, stores, timestamps, render, clear: true, cancellationToken);
            }
        }
        finally
        {
            foreach (var dcs in stores)
            {
                await dcs.DisposeAsync();
            }
        }
    }

    private static async Task PrintAsync(
        CtlContext context,
        string[] names,
        IClusterStore[] stores,
        bool timestamps,
        Func<ClusterState, string, string> render,
        bool clear,
        CancellationToken cancellationToken
    )
    {
        var clusters = new List<string>();
        foreach (var (name, dcs) in names.Zip(stores))
        {
            clusters.Add(render(await dcs.ReadAsync(cancellationToken), name));
        }

        // Clear the screen only after all reads have finished, so that it is not blank while waiting for the DCS.
        if (clear)
        {
            context.Terminal.Clear();
        }

        if (timestamps)
        {
            context.Terminal.Line(context.Timestamp());
        }

        clusters.ForEach(context.Terminal.Out.Write);
        await context.Terminal.Out.FlushAsync(cancellationToken);
    }
}
