namespace HaAgent.HostSetup.Local;

/// <summary>The steps of a command. A command refuses while it builds the plan, and so before any change.</summary>
/// <remarks>Each step must succeed if it is repeated, because an interrupted command is run again.</remarks>
/// <param name="isConfirmed">Whether <c>--yes</c> was given.</param>
internal sealed class SetupPlan(bool isDryRun, bool isConfirmed)
{
    private readonly List<(string Description, Func<Task> Run)> _steps = [];
    private readonly List<string> _warnings = [];

    public bool IsDryRun => isDryRun;

    /// <summary>Whether a step has begun, so that a failure may have left changes.</summary>
    public bool HasBegun { get; private set; }

    /// <param name="description">A sentence in the imperative, which is the progress message too.</param>
    public void Add(string description, Func<Task> run) => _steps.Add((description, run));

    /// <inheritdoc cref="Add(string, Func{Task})"/>
    public void AddAction(string description, Action run) => Add(description, () =>
        {
            run();
            return Task.CompletedTask;
        });

    /// <summary>Adds a consequence that the operator must accept.</summary>
    public void Warn(string warning) => _warnings.Add(warning);

    /// <summary>Asks for confirmation if there are warnings, and runs the steps.</summary>
    /// <returns>False after a dry run, which only prints the steps.</returns>
    /// <exception cref="SetupException">The operator has declined, or a step has failed.</exception>
    public async Task<bool> RunAsync()
    {
        _warnings.ForEach(Console.WriteLine);
        if (_warnings.Count > 0 && !isDryRun && !isConfirmed)
        {
            Confirm();
        }

        foreach (var (index, step) in _steps.Index())
        {
            Console.WriteLine($"[{index + 1}/{_steps.Count}] {step.Description}");
            if (!isDryRun)
            {
                HasBegun = true;
                await step.Run();
            }
        }

        if (isDryRun)
        {
            Console.WriteLine("This was a dry run. Nothing was changed.");
        }

        return !isDryRun;
    }

    private static void Confirm()
    {
        Console.Write("Continue? [y/N] ");
        var answer = Console.ReadLine()?.Trim().ToUpperInvariant();
        if (Console.IsInputRedirected)
        {
            Console.WriteLine();
        }

        if (answer is not ("Y" or "YES"))
        {
            throw new SetupException(answer is null ? "There is no answer. To confirm, add --yes." : "Canceled.");
        }
    }
}
