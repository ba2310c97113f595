use super::Kernels;

/// A linear congruential generator, so that the recorded bits depend on no library.
fn numbers(seed: u32) -> impl Iterator<Item = i32> {
    let next = |state: &u32| Some(state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223));
    std::iter::successors(Some(seed), next).skip(2).map(u32::cast_signed)
}

fn floats(seed: u32, len: usize) -> Vec<u8> {
    numbers(seed).take(len).flat_map(|it| (it as f32 / 2e9).to_le_bytes()).collect()
}

fn bytes(seed: u32, len: usize) -> Vec<u8> {
    numbers(seed).take(len).map(|it| (it >> 24).max(-127) as u8).collect()
}

fn results(kernels: &Kernels, len: usize) -> (i32, u32, u32) {
    (
        kernels.dot_bytes(&bytes(1, len), &bytes(2, len)),
        kernels.dot_floats(&floats(3, len), &floats(4, len)).to_bits(),
        kernels.differing_bits(&bytes(5, 8 * len), &bytes(6, 8 * len)),
    )
}

#[test]
fn the_best_kernels_give_the_bits_of_the_plain_ones() {
    for len in (1..200).chain([384, 1000, 1536]) {
        assert_eq!(results(Kernels::best(), len), results(Kernels::PLAIN, len), "{len} components");
        let others = [2, 3, 4, 5].map(|seed| bytes(seed, len));
        let four = |kernels: &Kernels| {
            kernels.four_dots_of_bytes(&bytes(1, len), others.each_ref().map(Vec::as_slice))
        };
        assert_eq!(four(Kernels::best()), four(Kernels::PLAIN), "{len} components");
        let squares =
            |kernels: &Kernels| kernels.squared_distance(&floats(3, len), &floats(4, len)).to_bits();
        assert_eq!(squares(Kernels::best()), squares(Kernels::PLAIN), "{len} components");
    }
}

/// Nodes with different versions must build the same graph, so these never change.
#[test]
fn the_kernels_give_the_recorded_bits() {
    let recorded = [(14_025, 0x402e_6f57, 434), (-112, 0x3f5d_e762, 2_284), (188_395, 0x4099_897e, 12_177)];
    assert_eq!([13, 70, 384].map(|len| results(Kernels::best(), len)), recorded);
}

#[test]
fn the_largest_bytes_do_not_overflow() {
    let (high, low) = (vec![127; 65_536], vec![(-127_i8).cast_unsigned(); 65_536]);
    for kernels in [Kernels::PLAIN, Kernels::best()] {
        assert_eq!(kernels.dot_bytes(&low, &low), 127 * 127 * 65_536);
        assert_eq!(kernels.dot_bytes(&high, &low), -127 * 127 * 65_536);
    }
}
