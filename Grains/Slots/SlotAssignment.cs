namespace Orleans.Raft.Grains;

/// <summary>Decides which silo holds which slot: a pure function.</summary>
/// <remarks>
/// A slot whose silo is gone goes to the silo with the fewest slots. In a tie, a silo that already has a slot of the
/// same zone is preferred. A group's replicas are spread over zones, so keeping each zone together keeps the replicas
/// on different silos. Remaining ties go to the name that sorts first. If a silo has at least two slots more than
/// another silo, it must release a slot. Only one slot is released at a time, and no other slot moves.
/// </remarks>
internal static class SlotAssignment
{
    /// <summary>The new assignment; equal to <paramref name="slots"/> if there is nothing to do.</summary>
    /// <param name="up">The addresses of all silos that are up.</param>
    /// <param name="candidates">The silos among them that take slots.</param>
    public static SlotRow[] Next(IReadOnlyList<SlotRow> slots, IReadOnlySet<string> up,
        IReadOnlyList<SlotCandidate> candidates)
    {
        var work = new Work(WithConfigured(slots, candidates), candidates);
        work.FreeSlotsOfGoneSilos(up);
        work.AssignFreeSlots();
        work.EvenOut();
        return work.Rows;
    }

    /// <summary>Frees a slot that its holder has stopped on request. An answer to an earlier request changes
    /// nothing.</summary>
    public static SlotRow[] Released(IReadOnlyList<SlotRow> slots, string slot, long number) =>
        [.. slots.Select(row => row.Slot == slot && row.Number == number && row.IsReleasing ? Freed(row) : row)];

    /// <summary>Frees all slots of a silo that has stopped them.</summary>
    public static SlotRow[] Left(IReadOnlyList<SlotRow> slots, string address) =>
        [.. slots.Select(row => row.Holder?.Address == address ? Freed(row) : row)];

    private static SlotRow Freed(SlotRow row) =>
        row with { Holder = null, IsReleasing = false, Number = row.Number + 1 };

    /// <summary>
    /// Adds configured slots that are missing from the table, and updates the zones from the configuration.
    /// </summary>
    private static SlotRow[] WithConfigured(IReadOnlyList<SlotRow> slots, IReadOnlyList<SlotCandidate> candidates)
    {
        var rows = slots.ToDictionary(row => row.Slot, StringComparer.Ordinal);
        foreach (SlotRow configured in candidates.SelectMany(candidate => candidate.Slots))
        {
            rows[configured.Slot] = rows.TryGetValue(configured.Slot, out SlotRow? known)
                ? known with { Zone = configured.Zone }
                : new SlotRow(configured.Slot, configured.Zone);
        }
        return [.. rows.Values.OrderBy(row => row.Slot, StringComparer.Ordinal)];
    }

    private sealed class Work(SlotRow[] rows, IReadOnlyList<SlotCandidate> candidates)
    {
        private readonly SlotCandidate[] _candidates =
            [.. candidates.OrderBy(candidate => candidate.Silo.Silo, StringComparer.Ordinal)];

        public SlotRow[] Rows => rows;

        public void FreeSlotsOfGoneSilos(IReadOnlySet<string> up)
        {
            for (int i = 0; i < rows.Length; i++)
                if (rows[i].Holder is { } holder && !up.Contains(holder.Address)) rows[i] = Freed(rows[i]);
        }

        public void AssignFreeSlots()
        {
            // The first slot of each zone comes first, so that each zone gets a silo of its own if there are enough
            // silos.
            foreach (int i in Enumerable.Range(0, rows.Length).Where(i => rows[i].Holder is null)
                .OrderBy(i => rows.Take(i).Count(row => row.Holder is null && IsSameZone(row.Zone, rows[i].Zone)))
                .ToArray())
            {
                SlotRow row = rows[i];
                SlotCandidate? destination = _candidates.Where(candidate => candidate.CanOpen(row.Slot))
                    .MinBy(candidate => (CountOf(candidate), HasZone(candidate, row.Zone) ? 0 : 1));
                if (destination is not null) rows[i] = row with { Holder = destination.Silo, Number = row.Number + 1 };
            }
        }

        public void EvenOut()
        {
            for (int i = 0; i < rows.Length; i++)
            {
                // Cancel a move that would no longer improve the balance.
                if (rows[i].IsReleasing && DestinationOf(rows[i]) is null)
                    rows[i] = rows[i] with { IsReleasing = false, Number = rows[i].Number + 1 };
            }
            if (Array.Exists(rows, row => row.IsReleasing)) return;
            SlotRow? moved = rows.Where(row => DestinationOf(row) is not null)
                .OrderByDescending(row => CountOf(row.Holder!.Address))
                // A slot that is the only one of its zone on its silo moves first, preferably to a silo with that zone.
                .ThenBy(row => rows.Count(other => other.Holder == row.Holder && IsSameZone(other.Zone, row.Zone)))
                .ThenBy(row => HasZone(DestinationOf(row)!, row.Zone) ? 0 : 1)
                .ThenByDescending(row => row.Slot, StringComparer.Ordinal)
                .FirstOrDefault();
            if (moved is null) return;
            rows[Array.IndexOf(rows, moved)] = moved with { IsReleasing = true, Number = moved.Number + 1 };
        }

        /// <summary>The silo to which a slot may move: the one with the fewest slots, if it can open this slot and has
        /// at least two slots fewer than the holder.</summary>
        private SlotCandidate? DestinationOf(SlotRow row) => row.Holder is not { } holder ? null
            : _candidates.Where(candidate => candidate.CanOpen(row.Slot)
                    && CountOf(candidate) + 2 <= CountOf(holder.Address))
                .MinBy(candidate => (CountOf(candidate), HasZone(candidate, row.Zone) ? 0 : 1));

        private int CountOf(SlotCandidate candidate) => CountOf(candidate.Silo.Address);

        private int CountOf(string address) => rows.Count(row => row.Holder?.Address == address);

        private bool HasZone(SlotCandidate candidate, string zone) =>
            Array.Exists(rows, row => row.Holder == candidate.Silo && IsSameZone(row.Zone, zone));

        /// <summary>Two slots that have no zone do not count as being in the same zone.</summary>
        private static bool IsSameZone(string one, string other) => one.Length > 0 && one == other;
    }
}
