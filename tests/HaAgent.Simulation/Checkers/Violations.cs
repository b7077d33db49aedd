using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Checkers;

/// <summary>A violation of an invariant.</summary>
/// <param name="At">The simulation time of the violation.</param>
/// <param name="Law">The id of the invariant, for example <c>S1</c>. docs/simulation.md lists the ids.</param>
/// <param name="What">A description for the failure report.</param>
internal sealed record Violation(TimeSpan At, string Law, string What)
{
    public override string ToString() => FormattableString.Invariant($"{At.TotalSeconds:0.000000} s: {Law}: {What}");
}

/// <summary>Collects the first few violations of a run. The later ones are often consequences of the first.</summary>
internal sealed class Violations(SimWorld world)
{
    private const int Most = 5;

    private readonly List<Violation> _found = [];

    public IReadOnlyList<Violation> Found => _found;

    public void Add(string law, string what)
    {
        if (_found.Count < Most)
        {
            var violation = new Violation(world.Time.Now, law, what);
            _found.Add(violation);
            world.Journal.Write("VIOLATION", $"{law}: {what}");
        }
    }
}
