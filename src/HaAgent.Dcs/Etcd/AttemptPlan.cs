namespace HaAgent.Dcs.Etcd;

/// <summary>Divides the time budget of an operation into attempts on the available endpoints.</summary>
/// <remarks>
/// With a budget of 10 s, one endpoint gets 3 attempts of 3.33 s, two endpoints get 2 attempts of 2.5 s each, three get
/// one attempt of 3.33 s each, and five get one attempt of 2 s each. An attempt is shorter than one second only if the
/// whole budget is.
/// </remarks>
internal readonly record struct AttemptPlan(int Attempts, TimeSpan Each)
{
    private static readonly TimeSpan SmallestTry = TimeSpan.FromSeconds(1);

    public static AttemptPlan For(TimeSpan budget, int endpoints)
    {
        var nodes = Math.Clamp((int)(budget / SmallestTry), 1, Math.Max(1, endpoints));
        var perNode = budget / nodes;
        var wanted = nodes switch
        {
            1 => 3,
            2 => 2,
            _ => 1,
        };
        var tries = Math.Clamp((int)(perNode / SmallestTry), 1, wanted);
        return new(nodes * tries, perNode / tries);
    }
}
