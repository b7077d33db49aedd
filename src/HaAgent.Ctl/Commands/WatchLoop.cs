using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// Prints the member tables of clusters, either once or repeatedly until the operator interrupts the command.
/// </summary>
internal static class WatchLoop
{
    private const double DefaultIntervalSeconds = 2;
    private const double MaxIntervalSeconds = 24 * 60 * 60;

    /// <summary>Returns the interval given by <c>--watch</c> or <c>-W</c>, or null to print only once.</summary>
    public static TimeSpan? GetInterval(ParsedArguments args)
    {
        if (args.GetNumber(CommonOptions.Watch) is { } seconds)
        {
            return TimeSpan.FromSeconds(Math.Clamp(seconds, 0, MaxIntervalSeconds));
        }

        return args.Has(CommonOptions.Refresh) ? TimeSpan.FromSeconds(DefaultIntervalSeconds) : null;
    }

    /// <summary>Reads and prints the clusters.</summary>
    /// <param name="clusterNames">The cluster names. If there are none, the <c>scope</c> setting is used.</param>
    public static async Task RunAsync(
        CtlContext context,
        TimeSpan? interval,
        string[] clusterNames,
        bool showTimestamp,
        Func<ClusterState, string, string> render,
        CancellationToken cancellationToken
    )
    {
        var names = clusterNames.Length == 0 && context.Settings.Scope is { } scope ? [scope] : clusterNames;
        if (names.Length == 0)
        {
            context.Log.Warning("Listing members: No cluster names were provided");
            return;
        }

        var dcsClients = names.Select(context.OpenDcs).ToArray();
        try
        {
            await PrintAsync(
                context,
                names,
                dcsClients,
                showTimestamp,
                render,
                clearScreen: interval is not null,
                cancellationToken
            );
            while (interval is { } delay)
            {
                await Task.Delay(delay, context.Clock, cancellationToken);
                await PrintAsync(
                    context,
                    names,
                    dcsClients,
                    showTimestamp,
                    render,
                    clearScreen: true,
                    cancellationToken
                );
            }
        }
        finally
        {
            foreach (var dcs in dcsClients)
            {
                await dcs.DisposeAsync();
            }
        }
    }

    private static async Task PrintAsync(
        CtlContext context,
        string[] names,
        ClusterDcs[] dcsClients,
        bool showTimestamp,
        Func<ClusterState, string, string> render,
        bool clearScreen,
        CancellationToken cancellationToken
    )
    {
        var tables = new List<string>();
        foreach (var (name, dcs) in names.Zip(dcsClients))
        {
            tables.Add(render(await dcs.ReadAsync(cancellationToken), name));
        }

        // Clear the screen only after all reads have finished, so that the screen is not blank during a slow DCS read.
        if (clearScreen)
        {
            context.Terminal.Clear();
        }

        if (showTimestamp)
        {
            context.Terminal.WriteLine(context.FormatCurrentTime());
        }

        tables.ForEach(context.Terminal.Out.Write);
        await context.Terminal.Out.FlushAsync(cancellationToken);
    }
}
