namespace HaAgent.Testing.Dcs;

/// <summary>The products that a test cluster can use as its DCS.</summary>
public enum TestDcsKind
{
    Etcd,
    Consul,
}

/// <summary>Selects the DCS of the clusters whose tests do not depend on a particular one.</summary>
public static class TestDcs
{
    private const string Variable = "HAAGENT_TEST_DCS";

    /// <summary>The DCS that <c>HAAGENT_TEST_DCS</c> names. The default is etcd.</summary>
    /// <exception cref="InvalidOperationException">The variable has an unknown value.</exception>
    public static TestDcsKind Selected =>
        Environment.GetEnvironmentVariable(Variable) switch
        {
            null or "" => TestDcsKind.Etcd,
            var name => Parse(name)
                ?? throw new InvalidOperationException($"{Variable} is \"{name}\". Set it to etcd or consul."),
        };

    /// <summary>Parses <c>etcd</c> or <c>consul</c>. Returns null for any other text.</summary>
    public static TestDcsKind? Parse(string name) =>
        name switch
        {
            "etcd" => TestDcsKind.Etcd,
            "consul" => TestDcsKind.Consul,
            _ => null,
        };

    /// <summary>Returns the name by which the agent's messages refer to a DCS.</summary>
    public static string GetName(this TestDcsKind kind) => kind == TestDcsKind.Consul ? "Consul" : "etcd";
}
