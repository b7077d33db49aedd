using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres;

/// <summary>Turns the possible exceptions of a step into its result.</summary>
internal static class Steps
{
    /// <param name="body">Returns what failed; null when done.</param>
    public static Task<StepResult> RunAsync(ServerContext context, string step, Func<Task<string?>> body) =>
        RunAsync(context, step, isRoutine: false, body);

    /// <param name="isRoutine">It runs in every cycle and changes nothing, so it is logged only when it fails.</param>
    /// <param name="body">Returns what failed; null when done.</param>
    public static async Task<StepResult> RunAsync(
        ServerContext context,
        string step,
        bool isRoutine,
        Func<Task<string?>> body
    )
    {
        var began = context.Now;
        var problem = await TryAsync(body).ConfigureAwait(false);
        var took = Instant.Now(context.Clock) - began;
        if (problem is null)
        {
            if (!isRoutine)
            {
                PgLog.StepDone(context.Log, step, took.TotalSeconds);
            }

            return StepResult.Ok(took);
        }

        PgLog.StepFailed(context.Log, step, problem);
        return StepResult.Failed(problem, took);
    }

    /// <returns>What failed; null when done.</returns>
    public static async Task<string?> TryAsync(Func<Task<string?>> body)
    {
        try
        {
            return await body().ConfigureAwait(false);
        }
        catch (NpgsqlException e)
        {
            return SqlErrors.Describe(e);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or TimeoutException or FormatException)
        {
            return e.Message;
        }
    }
}
